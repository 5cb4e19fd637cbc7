// The buttons of a workflow's run, and the dialogs that signal, resume and cancel it.
import { actors } from "../api.js";
import { ask, confirm } from "../dialog.js";
import { t } from "../language.js";
import { button, h } from "../page.js";
import { structEditor } from "../schema_form.js";
import { session } from "../session.js";
import { operationButtons } from "./run_operations.js";

/** @typedef {import("../api.js").Actor} Actor */
/**
 * @typedef {{signals: import("../api.js").Handler[], structs: import("../schema_form.js").Structs}}
 * Workflow
 */

/**
 * @param {Actor} run
 * @param {Workflow} workflow
 * @param {string | undefined} awaited the signal to offer first
 */
function askForSignal(run, { signals, structs }, awaited) {
  const editors = signals.map(({ message }) => structEditor(message, structs));
  const regions = editors.map((editor) => h("div", {}, editor.element));
  const choose = () => regions.forEach((one, at) => (one.hidden = at !== choice.selectedIndex));
  const choice = h(
    "select",
    { id: "signal", value: awaited ?? signals[0].name, onchange: choose },
    signals.map(({ name }) => h("option", { value: name }, name)),
  );
  choose();

  return ask({
    title: t("run.signalTitle", { key: run.key }),
    body: [h("div", { class: "bar" }, h("label", {}, t("run.signalName"), choice)), regions],
    action: t("actor.send"),
    act: (_, submission) =>
      actors.call(run, choice.value, editors[choice.selectedIndex].read() ?? "{}", submission),
  });
}

/** @param {Actor} run */
const askToResume = (run) =>
  confirm(
    t("run.resumeTitle", { key: run.key }),
    t("run.resumeWhy"),
    t("actor.resume"),
    (submission) => actors.call(run, "resume", "{}", submission),
  );

/** @param {Actor} run */
const askToCancel = (run) =>
  ask({
    title: t("run.cancelTitle", { key: run.key }),
    body: h("p", {}, t("run.cancelWhy")),
    action: t("run.cancel"),
    cancel: t("close"),
    danger: true,
    act: (_, submission) => actors.call(run, "cancel", "{}", submission),
  });

/**
 * Offers the signals that the user may send, if there are any.
 * @param {Actor} run
 * @param {any[]} waits the steps for which the run waits
 * @param {Workflow} workflow
 * @param {(handler: string) => boolean} mayCall
 * @param {() => void} refresh
 */
export function signalButton(run, waits, workflow, mayCall, refresh) {
  const signals = workflow.signals.filter(({ name }) => mayCall(name));
  const awaited = waits.find(({ kind, name }) => kind === "signal" && mayCall(name));
  const signal = () => askForSignal(run, { ...workflow, signals }, awaited?.name).then(refresh);
  return signals.length > 0 && button(t("run.signal"), signal, { quiet: !awaited });
}

/**
 * @param {Actor} run
 * @param {any} status with the `can_retry` of its steps
 * @param {Workflow} workflow
 * @param {(handler: string) => boolean} mayCall
 * @param {() => void} refresh
 */
export function runControls(run, status, workflow, mayCall, refresh) {
  const isStuck = status.phase === "stuck";
  const operations = session.isAdministrator && operationButtons(run, status, refresh);
  if (!isStuck && status.phase !== "running") {
    return operations && h("div", { class: "bar" }, operations);
  }
  return h(
    "div",
    { class: "bar" },
    isStuck &&
      mayCall("resume") &&
      button(t("actor.resume"), () => askToResume(run).then(refresh), { quiet: false }),
    signalButton(run, status.waiting_for, workflow, mayCall, refresh),
    (isStuck || !status.cancel_requested) &&
      mayCall("cancel") &&
      button(t("run.cancel"), () => askToCancel(run).then(refresh)),
    operations,
  );
}
