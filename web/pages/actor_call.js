// The form that calls an actor, generated from the app's OpenAPI document.
import { actors } from "../api.js";
import { field } from "../dialog.js";
import { t } from "../language.js";
import { h } from "../page.js";
import { structEditor } from "../schema_form.js";
import { onSubmit } from "../submit.js";
import { valueLines } from "./values.js";

/**
 * @param {import("../api.js").Actor} actor
 * @param {import("../api.js").Handler[]} handlers those that the user may call; at least one
 * @param {import("../schema_form.js").Structs} structs
 * @param {(handler: string, response: any) => void} onResponse
 */
export function callForm(actor, handlers, structs, onResponse) {
  // Each message keeps its typed values while another one is chosen.
  const editors = handlers.map((handler) => structEditor(handler.message, structs));
  const regions = editors.map((editor) => h("div", {}, editor.element));
  const once = h("p", {}, field(t("idempotency"), "", { placeholder: t("idempotency.hint") }));
  const result = h("div", { class: "result", role: "status" });
  const send = h("button", { type: "submit" }, t("actor.send"));

  const choose = () => {
    regions.forEach((region, at) => (region.hidden = at !== choice.selectedIndex));
    once.hidden = handlers[choice.selectedIndex].isQuery;
    result.replaceChildren();
  };
  const choice = h(
    "select",
    { id: "message", onchange: choose },
    handlers.map(({ name, isQuery }) =>
      h("option", { value: name }, t(isQuery ? "actor.query" : "actor.command", { name })),
    ),
  );
  /**
   * @param {FormData} _
   * @param {import("../api.js").Submission} submission
   */
  const act = (_, submission) => {
    const message = editors[choice.selectedIndex].read() ?? "{}";
    const key = once.querySelector("input")?.value || submission.key;
    return once.hidden
      ? actors.query(actor, choice.value, message)
      : actors.call(actor, choice.value, message, { ...submission, key });
  };
  // A query is the harmless choice to start with.
  choice.value = (handlers.find(({ isQuery }) => isQuery) ?? handlers[0]).name;
  choose();
  const form = h(
    "form",
    { class: "card call" },
    h("div", { class: "bar" }, h("label", {}, t("actor.message"), choice)),
    regions,
    once,
    send,
    result,
  );
  onSubmit(form, result, act, (value) => {
    onResponse(choice.value, value);
    const { times, isQuery } = handlers[choice.selectedIndex];
    if (value === null && !isQuery) {
      return result.append(h("p", { class: "dim" }, t("call.noValue")));
    }
    result.append(
      h("p", { class: "dim" }, t("call.answer")),
      h("pre", { class: "content", tabindex: "0" }, valueLines(value, times.result)),
    );
  });
  return form;
}
