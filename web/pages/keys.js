// The key-value store, key by key.
import { linkTo } from "../address.js";
import { keys, nodeTime, Rejection } from "../api.js";
import { ask, confirm, field, watched } from "../dialog.js";
import { draftOf, dropDraft, keepDraft } from "../drafts.js";
import { bytesOf, nameOf, textOf } from "../key_text.js";
import { t } from "../language.js";
import { withLineEndsOf, withoutMark } from "../line_ends.js";
import { button, bytes, date, h, number, table } from "../page.js";
import { session } from "../session.js";
import { filtersOf } from "./filters.js";
import { firstKey } from "./first_steps.js";
import {
  idempotencyField,
  keyCell,
  ttlField,
  ttlMsOf,
  valueCell,
  withTypedKey,
} from "./key_parts.js";
import { transactionDialog } from "./key_transaction.js";
import { keyWatch } from "./key_watch.js";

/**
 * @typedef {{key: string, version: number, value: string, expires_ms?: number}} Item `key`
 * percent-encoded, `value` in Base64
 */

const PAGE_SIZE = 100;

/** @param {Item | null} item */
const draftKey = (item) => `${session.who?.user ?? ""}/key/${item?.key ?? ""}`;

/**
 * Every write replaces the TTL, so one that keeps the deadline sends the time that is left.
 * @param {Item | null} item
 */
const msLeft = (item) => item?.expires_ms && Math.max(1, item.expires_ms - nodeTime());

/** @param {Item | null} item */
const secondsLeft = (item) => String(Math.ceil((msLeft(item) ?? 0) / 1000) || "");

/** @param {Item | null} item null: a new one */
function keyDialog(item) {
  const text = (item && textOf(bytesOf(item.value))) ?? "";
  const shown = withoutMark(text).replace(/\r\n?/g, "\n");
  const draft = draftOf(draftKey(item));
  /** The version that the next attempt replaces. */
  let seen = item;
  /** While the field has this text, the deadline of that version stays. */
  let keptTtl = secondsLeft(item);
  const name = !item && field(t("key"), "key", { required: true, value: draft?.key ?? "" });
  const value = h("textarea", {
    name: "value",
    "aria-label": t("value"),
    spellcheck: "false",
    value: draft?.value ?? shown,
    cols: 80,
  });
  const ttlLabel = ttlField(draft?.ttl ?? keptTtl);
  const ttl = /** @type {HTMLInputElement} */ (ttlLabel.lastChild);

  /** @param {FormData} form */
  const keep = (form) => {
    const fields = {
      key: String(form.get("key") ?? ""),
      value: value.value,
      ...(ttl.value !== keptTtl && { ttl: ttl.value }),
    };
    const isEdited = fields.key || fields.value !== shown || "ttl" in fields;
    if (isEdited) keepDraft(draftKey(item), fields);
    else dropDraft(draftKey(item));
  };
  const theirs = h("section", {});
  /** @param {string} current */
  const showTheirs = (current) =>
    theirs.replaceChildren(h("h3", {}, t("race.theirs")), h("pre", { class: "content" }, current));
  if (draft && item) showTheirs(text);
  const discard = () => {
    dropDraft(draftKey(item));
    if (name) /** @type {HTMLInputElement} */ (name.lastChild).value = "";
    value.value = shown;
    ttl.value = keptTtl;
    restored.remove();
    if (seen === item) theirs.replaceChildren();
    value.focus();
  };
  const restored = h("p", { class: "dim small" }, `${t("draft.again")} `);
  restored.append(button(t("draft.drop"), discard));

  /** @param {string} key */
  const adoptCurrent = async (key) => {
    seen = await keys.get(key);
    showTheirs(seen ? (textOf(bytesOf(seen.value)) ?? t("key.binary")) : t("race.removed"));
    if (!seen) return;
    const isKept = ttl.value === keptTtl;
    keptTtl = secondsLeft(seen);
    if (isKept) ttl.value = keptTtl;
  };
  return ask({
    title: item ? nameOf(item.key) : t("key.new"),
    action: t("save"),
    cancel: t("later"),
    done: t("key.saved"),
    closing: keep,
    body: watched(
      [
        draft && restored,
        theirs,
        name && h("p", {}, name),
        value,
        h("div", { class: "bar" }, ttlLabel, idempotencyField()),
      ],
      keep,
    ),
    act: async (form, submission) => {
      const ttlMs = seen && ttl.value === keptTtl ? msLeft(seen) : ttlMsOf(ttl.value);
      submission.kept.how ??= { version: seen?.version, ttlMs };
      try {
        await keys.put(
          item?.key ?? encodeURIComponent(String(form.get("key"))),
          withLineEndsOf(text, String(form.get("value"))),
          submission.kept.how,
          withTypedKey(form, submission),
        );
      } catch (error) {
        if (!(error instanceof Rejection) || error.status !== 412) throw error;
        if (item) await adoptCurrent(item.key);
        throw new Error(t(item ? "key.raced" : "key.changed"));
      }
    },
  }).then((done) => done && dropDraft(draftKey(item)));
}

/**
 * @param {Item} item
 * @param {() => void} refresh
 */
function rowOf(item, refresh) {
  const value = bytesOf(item.value);
  const text = textOf(value);
  return {
    cells: [
      keyCell(item.key),
      valueCell(item.value),
      date(item.expires_ms ?? 0),
      bytes(value.length),
      number(item.version),
      h(
        "div",
        { class: "bar small tight" },
        text !== null &&
          button(t("edit"), () => keyDialog(item).then(refresh), { key: `edit ${item.key}` }),
        button(
          t("remove"),
          () =>
            confirm(
              t("key.removeTitle", { key: nameOf(item.key) }),
              t("key.removeWhy"),
              t("remove"),
              () => keys.remove(item.key, item.version),
              true,
            ).then(refresh),
          { key: `remove ${item.key}` },
        ),
      ),
    ],
  };
}

/**
 * @param {string[]} _
 * @param {import("../page.js").Context} context
 * @returns {import("../page.js").Page}
 */
export function keysPage(_, context) {
  const { query, refresh } = context;
  const filters = filtersOf(context);
  const prefix = () => query.get("prefix") ?? "";
  const watch = keyWatch(prefix);
  const result = h("section", { class: "panel", id: "transaction", role: "status" });
  return {
    title: t("keys"),
    frame: () => [
      h("h1", {}, t("keys")),
      h(
        "div",
        { class: "bar" },
        filters.text(t("keys.prefix"), "prefix"),
        button(t("key.new"), () => keyDialog(null).then(refresh), { quiet: false }),
        button(t("txn"), () => transactionDialog(result).then(refresh)),
        watch.toggle,
      ),
      result,
      watch.element,
    ],
    load: () => {
      watch.update();
      return keys.list(prefix(), query.get("from") ?? "", PAGE_SIZE);
    },
    close: watch.close,
    show: (data) => [
      table(
        t("keys"),
        [t("key"), t("value"), t("key.expires"), `#${t("size")}`, `#${t("version")}`, t("actions")],
        data.items.map((/** @type {Item} */ item) => rowOf(item, refresh)),
        prefix() ? t("keys.notFound") : firstKey(),
      ),
      data.next &&
        h(
          "p",
          { class: "bar small" },
          h(
            "a",
            {
              href: linkTo("keys", [], { prefix: prefix(), from: data.next }),
              "data-focus": "next",
            },
            t("page.next"),
          ),
        ),
    ],
  };
}
