// For a group whose processor accepts text: its state, and a field for commands and queries.
import { cluster, kinds } from "../api.js";
import { t } from "../language.js";
import { h, wordsOf } from "../page.js";
import { onSubmit } from "../submit.js";

/**
 * Stays hidden for any other group. It is created once, so typed text survives a refresh.
 * @param {string} name
 * @returns {{element: HTMLElement, refresh: () => Promise<void>, hide: () => void}}
 */
export function callsOf(name) {
  const help = h("p", { class: "dim" });
  const state = h("pre", { id: "state", tabindex: "0", "aria-label": t("state") });
  const answer = h("pre", { id: "answer", role: "status", "aria-label": t("call.answer") });
  const text = h("input", { id: "call", autocomplete: "off", spellcheck: "false" });
  /** @type {{help: string, state_query: string | null} | null | undefined} */
  let form;
  let isAsking = false;
  let isIdentifying = false;
  /** @type {string | undefined} of the kind's group that has sent the response */
  let exactName;

  const forget = () => {
    exactName = undefined;
    answer.replaceChildren();
    outcome.replaceChildren();
  };
  /** A group may be removed and created again between two refreshes. */
  const forgetIfReplaced = async () => {
    // Without a quorum in the directory the request waits, and must not hold up the state.
    if (isIdentifying) return;
    isIdentifying = true;
    const now = await kinds.exactName(name).catch(() => exactName);
    isIdentifying = false;
    if (exactName && now !== exactName) forget();
    exactName = now;
  };

  const refresh = async () => {
    if (isAsking) return;
    isAsking = true;
    try {
      // The groups of a kind have the form of the kind.
      const [owner] = name.split(":");
      if (form === undefined) form = (await cluster.calls()).find((g) => g.name === owner) ?? null;
      if (form === null) return;
      element.hidden = false;
      help.textContent = form.help;
      if (owner !== name) forgetIfReplaced();
      if (form.state_query === null) return;
      // A linearizable read would keep the group from quiescing.
      const now = await cluster.query(name, form.state_query, "local");
      if (state.textContent !== now) state.textContent = now;
    } catch (failure) {
      state.textContent = wordsOf(failure);
    } finally {
      isAsking = false;
    }
  };
  /**
   * @param {string} label
   * @param {string} value
   */
  const sender = (label, value) =>
    h("button", { type: "submit", class: "quiet", name: "as", value }, label);
  // Enter presses the first button, and a query is the harmless one.
  const fields = h(
    "form",
    { class: "bar" },
    h("label", {}, t("call.text"), text),
    sender(t("call.query"), "query"),
    sender(t("call.command"), "command"),
  );
  const outcome = h("div");
  onSubmit(
    fields,
    outcome,
    (data, submission) => {
      answer.textContent = "";
      return data.get("as") === "command"
        ? cluster.command(name, text.value, submission)
        : cluster.query(name, text.value);
    },
    (response) => {
      answer.textContent = response || t("call.empty");
      text.focus();
      refresh();
    },
  );
  const element = h(
    "section",
    { class: "calls", hidden: true },
    state,
    help,
    fields,
    outcome,
    answer,
  );
  const hide = () => {
    element.hidden = true;
    state.replaceChildren();
    forget();
  };
  return { element, refresh, hide };
}
