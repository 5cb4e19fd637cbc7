// For a group whose processor accepts text: its state, and a field for commands and queries.
import { cluster } from "../api.js";
import { t } from "../language.js";
import { button, h, wordsOf } from "../page.js";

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
   * @param {(group: string, text: string) => Promise<string>} send
   */
  const sender = (label, send) => {
    const go = button(label, async () => {
      answer.textContent = "";
      go.disabled = true;
      try {
        answer.textContent = (await send(name, text.value)) || t("call.empty");
      } finally {
        go.disabled = false;
        text.focus();
      }
      await refresh();
    });
    return go;
  };
  const element = h(
    "section",
    { class: "calls", hidden: true },
    state,
    help,
    h(
      "div",
      { class: "bar" },
      h("label", {}, t("call.text"), text),
      sender(t("call.query"), cluster.query),
      sender(t("call.command"), cluster.command),
    ),
    answer,
  );
  const hide = () => {
    element.hidden = true;
  };
  return { element, refresh, hide };
}
