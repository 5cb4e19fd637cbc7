// The one way in which forms and dialogs submit: one action has one effect, and its outcome is
// shown. Independent of what a form sends.
import { Failure } from "./api.js";
import { t } from "./language.js";
import { h, replace, wordsOf } from "./page.js";

/** @typedef {import("./api.js").Submission} Submission */

const GUARDED = "button[type=submit], dialog .actions button";

/** A UUID. Browsers offer `crypto.randomUUID` to pages from localhost and over TLS only. */
const randomKey = () =>
  "xxxxxxxx-xxxx-4xxx-8xxx-xxxxxxxxxxxx".replace(/x/g, () =>
    (crypto.getRandomValues(new Uint8Array(1))[0] % 16).toString(16),
  );

/** @param {HTMLFormElement} form */
const controlsOf = (form) => /** @type {HTMLInputElement[]} */ ([...form.elements]);

/**
 * Equal for two submissions if the user sees the same input, and has pressed the same button.
 * @param {HTMLFormElement} form
 * @param {HTMLElement | null} submitter
 */
const inputOf = (form, submitter) =>
  JSON.stringify([
    submitter?.getAttribute("value"),
    controlsOf(form)
      .filter((control) => control.type !== "button" && !control.closest("[hidden]"))
      .map(({ value, checked }) => [value, checked]),
  ]);

/** @param {HTMLFormElement} form */
export const isInFlight = (form) => form.ariaBusy === "true";

/**
 * Disables the form's controls, except those with `data-stays`. Returns what enables them again.
 * @param {HTMLFormElement} form
 */
function freeze(form) {
  const focused = document.activeElement;
  const frozen = controlsOf(form).filter((one) => !one.disabled && !("stays" in one.dataset));
  for (const control of frozen) control.disabled = true;
  form.ariaBusy = "true";
  return () => {
    form.ariaBusy = null;
    for (const control of frozen) control.disabled = false;
    const isLost = [document.body, null].includes(/** @type {any} */ (document.activeElement));
    if (isLost && focused instanceof HTMLElement) focused.focus({ preventScroll: true });
  };
}

/**
 * @param {unknown} failure
 * @param {boolean} isUnknown
 * @param {boolean} isRepeat
 */
function failureNotice(failure, isUnknown, isRepeat) {
  const advice = isUnknown ? t("submit.again") : isRepeat && t("submit.earlier");
  return h(
    "p",
    { class: isUnknown ? "notice why" : "notice bad why", role: "alert" },
    wordsOf(failure),
    advice && h("span", { class: "advice" }, " ", advice),
  );
}

/**
 * Makes a form call `act` when it is submitted, and freezes it meanwhile. If the outcome is
 * unknown, submitting the same input again passes the same `submission` to `act`.
 * @template T
 * @param {HTMLFormElement} form
 * @param {HTMLElement} outcome shows the wait and a failure; it is empty when `done` is called
 * @param {(data: FormData, submission: Submission) => Promise<T> | T} act
 * @param {(result: T) => void} done
 */
export function onSubmit(form, outcome, act, done) {
  /** @type {Map<string, Submission>} by input: those whose outcome is unknown */
  const unsettled = new Map();
  form.addEventListener("submit", async (event) => {
    event.preventDefault();
    if (isInFlight(form)) return;
    const input = inputOf(form, event.submitter);
    const submission = unsettled.get(input) ?? { key: randomKey(), isRepeat: false, kept: {} };
    unsettled.delete(input);
    const data = new FormData(form, event.submitter);
    const thaw = freeze(form);
    replace(outcome, h("p", { class: "dim" }, t("submit.waiting")));
    let result;
    try {
      result = await act(data, submission);
    } catch (failure) {
      const { mayHaveChanged, isTransient } = failure instanceof Failure ? failure : {};
      // A repeat that has not reached the group says nothing about the earlier attempt.
      if (mayHaveChanged || (submission.isRepeat && isTransient)) {
        unsettled.set(input, { ...submission, isRepeat: true });
      }
      return replace(outcome, failureNotice(failure, Boolean(mayHaveChanged), submission.isRepeat));
    } finally {
      thaw();
    }
    outcome.replaceChildren();
    done(result);
  });
}

// A response can arrive between the two clicks of a double click. The first click can also open or
// close a dialog, so that the second finds another button under the pointer.
let wasOnGuarded = false;
document.addEventListener(
  "click",
  (event) => {
    const isOnGuarded = event.target instanceof Element && event.target.closest(GUARDED) !== null;
    if (event.detail < 2) {
      wasOnGuarded = isOnGuarded;
    } else if (wasOnGuarded || isOnGuarded) {
      event.preventDefault();
      event.stopPropagation();
    }
  },
  { capture: true },
);
// A key that is held down would also submit again.
document.addEventListener("keydown", (event) => {
  if (!event.repeat || event.key !== "Enter" || !(event.target instanceof Element)) return;
  if (event.target.matches("form :is(input, button)")) event.preventDefault();
});
