// The cells and fields that the list of keys, its watch and its transactions share.
import { field } from "../dialog.js";
import { bytesOf, nameOf, textOf } from "../key_text.js";
import { t } from "../language.js";
import { h, long } from "../page.js";

const SHOWN_CHARACTERS = 200;

/** @param {string} key percent-encoded */
export const keyCell = (key) => h("span", { class: "mono" }, long(nameOf(key)));

/** @param {string} base64 */
export function valueCell(base64) {
  const text = textOf(bytesOf(base64));
  return text === null
    ? h("span", { class: "dim" }, t("key.binary"))
    : h("span", { class: "mono" }, long(text.slice(0, SHOWN_CHARACTERS)));
}

/** @param {string} [seconds] */
export const ttlField = (seconds = "") =>
  field(t("key.ttl"), "ttl", {
    type: "number",
    min: "0.001",
    step: "0.001",
    placeholder: t("key.never"),
    value: seconds,
  });

/** @param {string} seconds the value of a ttlField() */
export const ttlMsOf = (seconds) => (seconds ? Math.round(Number(seconds) * 1000) : undefined);

export const idempotencyField = () =>
  field(t("idempotency"), "idempotency", { placeholder: t("idempotency.hint"), size: 26 });

/**
 * @param {FormData} form with an idempotencyField()
 * @param {import("../api.js").Submission} submission
 */
export const withTypedKey = (form, submission) => ({
  ...submission,
  key: String(form.get("idempotency")) || submission.key,
});
