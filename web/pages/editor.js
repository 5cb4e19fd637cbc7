// The configuration editor: edit, review the changes, then publish, which is rejected if another
// user published first. The draft stays in the tab until it is published or discarded.
import { linkTo } from "../address.js";
import { configurations, Rejection } from "../api.js";
import { changedDetails, detailsToSend, showChanges } from "../comparison.js";
import { announce, ask, doneText, field, watched } from "../dialog.js";
import { draftOf, dropDraft, keepDraft } from "../drafts.js";
import { t } from "../language.js";
import { withLineEndsOf, withoutMark } from "../line_ends.js";
import { button, h, notice } from "../page.js";
import { session } from "../session.js";

/** @typedef {import("../api.js").Configuration} Configuration */
/** @typedef {{content: string, type: string, desc: string, config_tags: string}} Text */

const TYPES = ["text", "json", "xml", "yaml", "html", "properties", "toml"];
const DETAILS = /** @type {const} */ (["type", "desc", "config_tags"]);

/** Drafts are private to each user. @param {string} what */
const keyOf = (what) => `${session.who?.user ?? ""}/${what}`;
/** @param {Configuration} c */
const draftKey = (c) => keyOf([c.namespace, c.group, c.dataId].map(encodeURIComponent).join("/"));
/** @param {string} namespace */
const newKey = (namespace) => keyOf(`new/${namespace}`);

/** @param {FormData} form */
const fieldsOf = (form) =>
  Object.fromEntries(
    [...form].map(([name, value]) => [name, String(value).replace(/\r\n/g, "\n")]),
  );

/**
 * Converts a configuration to the editor's fields.
 * @param {any} now a configuration as the server returns it
 * @returns {Text}
 */
const textOf = (now) => ({
  content: withoutMark(now.content).replace(/\r\n?/g, "\n"),
  type: now.type || "text",
  desc: (now.desc ?? "").replace(/[\r\n]/g, ""),
  config_tags: now.configTags ?? "",
});

/**
 * The fields with which a draft continues. The details that its user has not edited are the current
 * ones, so that publishing does not revert another user's change.
 * @param {Record<string, string>} draft
 * @param {Text} text
 */
const resumed = (draft, text) => ({
  ...draft,
  ...Object.fromEntries(
    DETAILS.filter((name) => !draft.edited?.includes(name)).map((name) => [name, text[name]]),
  ),
});

/**
 * @param {Record<string, string>} text
 * @param {boolean} isFirst whether the content field gets the focus
 */
function textFields(text, isFirst) {
  const types = TYPES.includes(text.type) ? TYPES : [...TYPES, text.type];
  return [
    h(
      "div",
      { class: "bar" },
      h(
        "label",
        {},
        t("config.type"),
        h(
          "select",
          { name: "type", value: text.type },
          types.map((type) => h("option", {}, type)),
        ),
      ),
      field(t("config.description"), "desc", { value: text.desc, maxlength: 128 }),
      field(t("config.tags"), "config_tags", {
        value: text.config_tags,
        placeholder: t("config.tagsHint"),
      }),
    ),
    h("textarea", {
      name: "content",
      "aria-label": t("config.content"),
      spellcheck: "false",
      required: true,
      cols: 90,
      autofocus: isFirst,
      value: text.content,
    }),
  ];
}

/**
 * The unpublished draft of a configuration.
 * @param {Configuration} c
 */
export const unpublished = (c) => draftOf(draftKey(c));
/** @param {Configuration} c */
export const throwAway = (c) => dropDraft(draftKey(c));

/**
 * Shows both texts after a conflicting publish; resolves with whether the user continues.
 * @param {Configuration} c
 * @param {any} theirs
 * @param {string} mine
 */
function showBoth(c, theirs, mine) {
  /**
   * @param {string} title
   * @param {string} text
   */
  const side = (title, text) =>
    h(
      "section",
      {},
      h("h3", {}, title),
      h("pre", { class: "content", tabindex: "0", "aria-label": title }, text),
    );
  return ask({
    title: t("race.title", { dataId: c.dataId }),
    action: t("race.goOn"),
    cancel: t("later"),
    body: [
      notice(t("race.why")),
      h(
        "div",
        { class: "sides" },
        side(t("race.theirs"), theirs ? theirs.content : t("race.removed")),
        side(t("race.mine"), mine),
      ),
    ],
    done: "",
    act: () => true,
  });
}

/**
 * @param {Configuration} c
 * @param {any} before
 * @param {Text} edited
 * @param {Text} text of `before`
 * @returns {Promise<any>} "raced", true, or undefined when the user wants to go back to the text
 */
function publishDialog(c, before, edited, text) {
  const content = withLineEndsOf(before.content, edited.content);
  // Unchanged fields are not sent, and keep their values: another user may have changed them, and
  // form fields cannot hold every possible description.
  const details = detailsToSend(text, edited);
  const title = t("publish.title", { dataId: c.dataId });
  return ask({
    title,
    done: "",
    action: t("publish"),
    cancel: t("publish.back"),
    body: showChanges({ ...text, content: before.content }, { ...edited, content }),
    act: async (_, submission) => {
      const sent = { ...details, encryptedDataKey: before.encryptedDataKey };
      try {
        await configurations.publish(c, content, sent, before.md5, submission);
      } catch (error) {
        if (error instanceof Rejection && error.raced) return "raced";
        throw error;
      }
      announce(doneText(title));
      return true;
    },
  });
}

/**
 * @param {Configuration} c
 * @param {any} now the configuration as the server returns it
 */
export async function editConfiguration(c, now) {
  const key = draftKey(c);
  const nothing = { content: "", md5: "" };
  for (;;) {
    const text = textOf(now);
    const draft = draftOf(key);
    // Another user has published since the draft was saved.
    if (draft && draft.md5 !== now.md5) {
      if (!(await showBoth(c, now.md5 ? now : null, draft.content))) return;
      keepDraft(key, { ...draft, md5: now.md5 });
    }
    const base = now;
    /** @param {FormData} form */
    const keep = (form) => {
      const fields = fieldsOf(form);
      const edited = changedDetails(text, fields).join();
      const isNew = fields.content !== text.content || edited;
      if (isNew) keepDraft(key, { ...fields, edited, md5: base.md5 });
      else dropDraft(key);
    };
    // A removed configuration has no current details.
    const shown = draft && base.md5 ? resumed(draft, text) : (draft ?? text);
    const edited = await ask({
      title: t("edit.title", { dataId: c.dataId }),
      action: t("compare"),
      cancel: t("later"),
      done: "",
      body: watched(textFields(shown, true), keep),
      closing: keep,
      act: fieldsOf,
    });
    if (!edited || edited === true) return;
    const done = await publishDialog(c, base, /** @type {any} */ (edited), text);
    if (done === true) return dropDraft(key);
    if (done === "raced") now = (await configurations.get(c)) ?? nothing;
  }
}

/** @param {string} namespace */
export async function createConfiguration(namespace) {
  const key = newKey(namespace);
  const draft = draftOf(key);
  const start = {
    dataId: "",
    group: "DEFAULT_GROUP",
    type: "text",
    desc: "",
    config_tags: "",
    content: "",
  };
  /** @type {Record<string, string>} */
  const text = draft ?? start;
  /** @param {FormData} form */
  const keep = (form) => {
    const fields = fieldsOf(form);
    if (fields.content || fields.dataId) keepDraft(key, fields);
    else dropDraft(key);
  };
  const name = { required: true, pattern: "[\\w\\-.:]+", title: t("config.nameHint") };
  const made = await ask({
    title: t("config.new"),
    action: t("publish"),
    cancel: t("later"),
    closing: keep,
    body: watched(
      [
        draft &&
          h(
            "p",
            { class: "dim" },
            t("draft.again"),
            " ",
            button(t("draft.startOver"), () => {
              for (const [field, value] of Object.entries(start)) {
                const element = document.querySelector(`dialog [name=${field}]`);
                if (element && "value" in element) element.value = value;
              }
            }),
          ),
        h(
          "div",
          { class: "bar" },
          field(t("config.dataId"), "dataId", { ...name, value: text.dataId, maxlength: 256 }),
          field(t("config.group"), "group", { ...name, value: text.group, maxlength: 128 }),
        ),
        textFields(text, false),
      ],
      keep,
    ),
    act: async (form, submission) => {
      const fields = fieldsOf(form);
      const c = { namespace, dataId: fields.dataId, group: fields.group };
      const details = Object.fromEntries(DETAILS.map((detail) => [detail, fields[detail]]));
      try {
        await configurations.publish(c, fields.content, details, "", submission);
      } catch (error) {
        throw error instanceof Rejection && error.raced ? new Error(t("config.exists")) : error;
      }
      return c;
    },
  });
  if (!made || made === true) return;
  dropDraft(key);
  if (!session.may("r", { namespace, group: made.group, name: `config/${made.dataId}` })) return;
  location.hash = linkTo("config", [made.namespace, made.group, made.dataId]);
}
