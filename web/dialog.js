// Modal dialogs, which submit as submit.js says. On failure a dialog shows the error and stays
// open. A page has one at a time; only the prompt to sign in opens above it.
import { t } from "./language.js";
import { h } from "./page.js";
import { isInFlight, onSubmit } from "./submit.js";

/** @typedef {import("./page.js").Child} Child */
/** @typedef {import("./api.js").Submission} Submission */

const CONFIRMATION_MS = 6000;
const confirmation = h("div", { class: "confirmation", role: "status" });
let confirmationTimer = 0;

/**
 * Says for a few seconds that an action has succeeded.
 * @param {string} text
 */
export function announce(text) {
  if (!confirmation.isConnected) document.body.append(confirmation);
  confirmation.textContent = text;
  clearTimeout(confirmationTimer);
  confirmationTimer = window.setTimeout(() => confirmation.replaceChildren(), CONFIRMATION_MS);
}

/** @param {string} title of the dialog */
export const doneText = (title) => t("submit.done", { action: title.replace(/[?？]$/, "") });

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
 * `done` is announced after a success: pass "" if `act` changes nothing, or shows its own result.
 * @template T
 * @param {{title: string, body: Child, action: string, danger?: boolean, cancel?: string,
 *   ofPage?: boolean, done?: string,
 *   act: (form: FormData, submission: Submission) => Promise<T> | T,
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
  done = ofPage ? doneText(title) : "",
  act,
  closing,
}) {
  if (ofPage && document.querySelector("dialog.of-page[open]")) return Promise.resolve(undefined);
  announce("");
  const opener =
    document.activeElement instanceof HTMLElement
      ? document.activeElement.dataset.focus
      : undefined;
  return new Promise((resolve) => {
    /** @type {T | true | undefined} */
    let result;
    const outcome = h("div", { class: "result" });
    const go = h("button", { type: "submit", class: danger && "danger" }, action);
    const leave = h(
      "button",
      { type: "button", class: "quiet", onclick: () => dialog.close() },
      cancel,
    );
    const form = h(
      "form",
      {},
      h("h2", {}, title),
      body,
      outcome,
      h("div", { class: "actions" }, leave, go),
    );
    onSubmit(form, outcome, act, (value) => {
      result = value ?? true;
      dialog.close();
      announce(done);
    });
    const dialog = h(
      "dialog",
      {
        "aria-label": title,
        class: ofPage && "of-page",
        oncancel: (/** @type {Event} */ event) => isInFlight(form) && event.preventDefault(),
        onclose: () => {
          // Browsers let a second Escape close a dialog in any case.
          if (isInFlight(form)) return dialog.showModal();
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
 * @param {(submission: Submission) => Promise<unknown>} act
 * @param {boolean} [danger]
 */
export async function confirm(title, body, action, act, danger) {
  const wanted = { title, action, danger, body: h("p", {}, body) };
  return Boolean(await ask({ ...wanted, act: (_, submission) => act(submission) }));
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

/** Removes the page's dialogs whatever their state. Their callers do not continue. */
export function discardDialogs() {
  for (const dialog of document.querySelectorAll("dialog.of-page")) dialog.remove();
  announce("");
}

/**
 * Closes the previous page's dialogs after navigation, unless their outcome is still to come. Their
 * callers do not continue. Returns whether there were any.
 */
export function closeDialogs() {
  /** @type {NodeListOf<HTMLDialogElement>} */
  const open = document.querySelectorAll("dialog.of-page:not(:has([aria-busy=true]))");
  for (const dialog of [...open].reverse()) {
    dialog.classList.add("over");
    dialog.close();
  }
  return open.length > 0;
}
