// Builds and runs a transaction on several keys, and shows its result.
import { keys } from "../api.js";
import { ask, field } from "../dialog.js";
import { base64Of } from "../key_text.js";
import { t } from "../language.js";
import { button, date, h, number, table, tag } from "../page.js";
import {
  idempotencyField,
  keyCell,
  ttlField,
  ttlMsOf,
  valueCell,
  withTypedKey,
} from "./key_parts.js";

/**
 * @typedef {object} Kind a condition or an operation
 * @property {import("../language.js").TextKey} text
 * @property {("version" | "value" | "ttl")[]} inputs the fields that it needs, besides the key
 * @property {(typed: Record<string, string>) => object} members its JSON, without the key
 */

/** @type {Record<string, Kind>} */
const CONDITIONS = {
  exists: { text: "txn.exists", inputs: [], members: () => ({ exists: true }) },
  absent: { text: "txn.absent", inputs: [], members: () => ({ exists: false }) },
  version: {
    text: "txn.version",
    inputs: ["version"],
    members: ({ version }) => ({ version: Number(version) }),
  },
  value: {
    text: "txn.value",
    inputs: ["value"],
    members: ({ value }) => ({ value: base64Of(value) }),
  },
};

/** @type {Record<string, Kind>} */
const OPERATIONS = {
  put: {
    text: "txn.put",
    inputs: ["value", "ttl"],
    members: ({ value, ttl }) => ({ op: "put", value: base64Of(value), ttl_ms: ttlMsOf(ttl) }),
  },
  delete: { text: "remove", inputs: [], members: () => ({ op: "delete" }) },
  get: { text: "txn.get", inputs: [], members: () => ({ op: "get" }) },
};

/** @param {Record<string, Kind>} kinds */
function stepOf(kinds) {
  const value = h("textarea", { name: "value", rows: 1, spellcheck: "false" });
  const inputs = {
    version: field(t("version"), "version", { type: "number", min: 0, required: true }),
    value: h("label", {}, t("value"), value),
    ttl: ttlField(),
  };
  const rest = h("div", { class: "bar tight" });
  const choose = () => {
    rest.replaceChildren(...kinds[kind.value].inputs.map((name) => inputs[name]));
  };
  const kind = h(
    "select",
    { name: "kind", onchange: choose },
    Object.entries(kinds).map(([name, { text }]) => h("option", { value: name }, t(text))),
  );
  const remove = button("×", () => element.remove());
  remove.ariaLabel = t("remove");
  const element = h(
    "div",
    { class: "bar txn-step" },
    field(t("key"), "key", { required: true }),
    h("label", {}, t("kind"), kind),
    rest,
    remove,
  );
  choose();
  return element;
}

/**
 * One of the transaction's three lists.
 * @param {string} name
 * @param {string} title
 * @param {Record<string, Kind>} kinds
 * @param {number} count of steps to begin with
 */
function listOf(name, title, kinds, count) {
  const steps = h(
    "div",
    {},
    Array.from({ length: count }, () => stepOf(kinds)),
  );
  const add = button(t("txn.add"), () => {
    steps.append(stepOf(kinds));
    steps.lastElementChild?.querySelector("input")?.focus();
  });
  const read = () =>
    [...steps.children].map((step) => {
      /** @type {NodeListOf<HTMLInputElement>} */
      const inputs = step.querySelectorAll("[name]");
      const typed = Object.fromEntries([...inputs].map((input) => [input.name, input.value]));
      return { key: encodeURIComponent(typed.key), ...kinds[typed.kind].members(typed) };
    });
  const head = h("div", { class: "bar small" }, h("b", {}, title), add);
  return { element: h("section", { class: "txn-list", "data-list": name }, head, steps), read };
}

/**
 * @param {any} operation
 * @param {any} result
 */
function outcomeOf({ op }, result) {
  if (op === "put") return tag("good", t("watch.put"));
  if (result.deleted) return tag("bad", t("watch.delete"));
  return result.found ? valueCell(result.value) : tag("plain", t("txn.absent"));
}

/**
 * @param {any[]} operations those that ran
 * @param {any} reply
 */
const resultOf = (operations, { succeeded, results }) => [
  h("h2", {}, t(succeeded ? "txn.succeeded" : "txn.failed")),
  table(
    t("txn"),
    [t("kind"), t("key"), t("txn.result"), t("key.expires"), `#${t("version")}`],
    operations.map((operation, at) => ({
      cells: [
        t(OPERATIONS[operation.op].text),
        keyCell(operation.key),
        outcomeOf(operation, results[at]),
        date(results[at].expires_ms),
        results[at].version && number(results[at].version),
      ],
    })),
    t("txn.nothing"),
  ),
];

/** @param {HTMLElement} region receives the result */
export function transactionDialog(region) {
  const conditions = listOf("if", t("txn.if"), CONDITIONS, 0);
  const success = listOf("then", t("txn.then"), OPERATIONS, 1);
  const failure = listOf("else", t("txn.else"), OPERATIONS, 0);
  return ask({
    title: t("txn"),
    action: t("txn.run"),
    body: [
      h("p", { class: "dim" }, t("txn.why")),
      [conditions, success, failure].map((list) => list.element),
      h("div", { class: "bar" }, idempotencyField()),
    ],
    done: "",
    act: async (form, submission) => {
      const sent = { if: conditions.read(), then: success.read(), else: failure.read() };
      const reply = await keys.transact(sent, withTypedKey(form, submission));
      region.replaceChildren(...resultOf(reply.succeeded ? sent.then : sent.else, reply));
    },
  });
}
