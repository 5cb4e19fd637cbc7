// Stackable modal dialogs. On failure a dialog shows the error and stays open.
import { t } from "./language.js";
import { h, wordsOf } from "./page.js";

/** @typedef {import("./page.js").Child} Child */

/** @param {string | undefined} key */
function focusAgain(key) {
  if (!key || (document.activeElement && document.activeElement !== document.body)) return;
  /** @type {HTMLElement | null} */
  const found = document.querySelector(`[data-focus="${CSS.escape(key)}"]`);
  found?.focus({ preventScroll: true });
}

/**
 * Opens a dialog. Resolves with the result of `act` once it succeeds, or with undefined if the
 * dialog is cancelled. `closing` receives the form's data in either case; `cancel` labels the
 * cancel button. Navigating to another page cancels the dialog, unless `ofPage` is false.
 * @template T
 * @param {{title: string, body: Child, action: string, danger?: boolean, cancel?: string,
 *   ofPage?: boolean, act: (form: FormData) => Promise<T> | T,
 *   closing?: (form: FormData) => void}} wanted
 * @returns {Promise<T | true | undefined>}
 */
export function ask({
  title,
  body,
  action,
  danger,
  cancel = t("cancel"),
  ofPage = true,
  act,
  closing,
}) {
  const opener =
    document.activeElement instanceof HTMLElement
      ? document.activeElement.dataset.focus
      : undefined;
  return new Promise((resolve) => {
    /** @type {T | true | undefined} */
    let result;
    const failure = h("p", { class: "why", role: "alert" });
    const go = h("button", { type: "submit", class: danger && "danger" }, action);
    const leave = h(
      "button",
      { type: "button", class: "quiet", onclick: () => dialog.close() },
      cancel,
    );
    /** @param {SubmitEvent} event */
    const submit = async (event) => {
      event.preventDefault();
      if (go.disabled) return;
      go.disabled = true;
      failure.textContent = "";
      try {
        result = (await act(new FormData(form))) ?? true;
        dialog.close();
      } catch (error) {
        failure.textContent = wordsOf(error);
      }
      go.disabled = false;
    };
    const form = h(
      "form",
      { onsubmit: submit },
      h("h2", {}, title),
      body,
      failure,
      h("div", { class: "actions" }, leave, go),
    );
    const dialog = h(
      "dialog",
      {
        "aria-label": title,
        class: ofPage && "of-page",
        onclose: () => {
          closing?.(new FormData(form));
          dialog.remove();
          if (dialog.classList.contains("over")) return;
          focusAgain(opener);
          resolve(result);
        },
      },
      form,
    );
    document.body.append(dialog);
    dialog.showModal();
  });
}

/**
 * Asks for confirmation, and resolves with whether the action was done.
 * @param {string} title
 * @param {string} body
 * @param {string} action
 * @param {() => Promise<unknown>} act
 * @param {boolean} [danger]
 */
export async function confirm(title, body, action, act, danger) {
  return Boolean(await ask({ title, action, danger, body: h("p", {}, body), act }));
}

/**
 * @param {string} label
 * @param {string} name
 * @param {Record<string, any>} [properties]
 */
export const field = (label, name, properties = {}) =>
  h(
    "label",
    {},
    label,
    h("input", { name, autocomplete: "off", spellcheck: "false", ...properties }),
  );

/**
 * Calls `keep` with the form's data on every input.
 * @param {Child} fields
 * @param {(form: FormData) => void} keep
 */
export function watched(fields, keep) {
  const region = h(
    "div",
    {
      oninput: () => {
        const form = region.closest("form");
        if (form) keep(new FormData(form));
      },
    },
    fields,
  );
  return region;
}

/** Closes the previous page's dialogs after navigation. */
export function closeDialogs() {
  /** @type {NodeListOf<HTMLDialogElement>} */
  const open = document.querySelectorAll("dialog.of-page");
  for (const dialog of [...open].reverse()) {
    dialog.classList.add("over");
    dialog.close();
  }
}
