// Exports and imports configurations as a zip file in the format of the Nacos console.
import { configurations } from "../api.js";
import { ask, field } from "../dialog.js";
import { t } from "../language.js";
import { button, h, replace } from "../page.js";
import { plainRejection } from "../rejection_texts.js";
import { session } from "../session.js";

/** @param {FormDataEntryValue | null} part */
const anywhere = (part) => (part ? `*${part}*` : "");

/** @param {string} namespace */
const exportDialog = (namespace) =>
  ask({
    title: t("export.title", { namespace }),
    action: t("export"),
    done: "",
    body: [
      h("p", {}, t("export.why")),
      h(
        "div",
        { class: "bar" },
        field(t("configs.dataId"), "dataId"),
        field(t("configs.group"), "group"),
      ),
    ],
    act: async (form) => {
      const file = await configurations.export(
        namespace,
        anywhere(form.get("dataId")),
        anywhere(form.get("group")),
      );
      const link = h("a", {
        href: URL.createObjectURL(file),
        download: `configurations-${namespace}.zip`,
      });
      link.click();
      URL.revokeObjectURL(link.href);
    },
  });

/**
 * Names every file of the archive that was not published.
 * @param {import("../api.js").Imported} imported
 * @param {boolean} isRepeat
 */
function reportOf({ succCount, skipData = [], failData = [], unrecognizedData = [] }, isRepeat) {
  /** @param {{group: string, dataId: string}} one */
  const nameOf = (one) => `${one.group}/${one.dataId}`;
  /** @type {[import("../language.js").TextKey, string[]][]} */
  const lists = [
    ["import.failed", failData.map((one) => `${nameOf(one)}: ${plainRejection(one.reason)}`)],
    ["import.unrecognized", unrecognizedData.map((one) => one.itemName)],
    ["import.skipped", skipData.map(nameOf)],
  ];
  const missing = failData.length + unrecognizedData.length;
  const summary = [
    t("import.done", { published: succCount, skipped: skipData.length }),
    missing > 0 && t("import.missing", { count: missing }),
    isRepeat && ` ${t("submit.uncounted")}`,
  ];
  return [
    h("p", { class: missing > 0 ? "notice" : "notice good" }, summary),
    lists.map(
      ([key, lines]) =>
        lines.length > 0 &&
        h(
          "details",
          { open: true },
          h("summary", {}, t(key, { count: lines.length })),
          h("pre", { class: "content", tabindex: "0" }, lines.join("\n")),
        ),
    ),
  ];
}

/**
 * The policy ABORT is not offered: it publishes the files up to the first existing one.
 * @param {string} namespace
 */
const importDialog = (namespace) =>
  ask({
    title: t("import.title", { namespace }),
    action: t("import"),
    done: "",
    body: [
      h("p", {}, field(t("import.file"), "file", { type: "file", accept: ".zip", required: true })),
      h(
        "p",
        {},
        h(
          "label",
          {},
          t("import.policy"),
          h(
            "select",
            { name: "policy" },
            h("option", { value: "SKIP" }, t("import.skip")),
            h("option", { value: "OVERWRITE" }, t("import.overwrite")),
          ),
        ),
      ),
    ],
    act: async (form, { isRepeat }) => {
      const done = await configurations.import(namespace, form, String(form.get("policy")));
      return reportOf(done, isRepeat);
    },
  });

/**
 * Exporting reads the whole namespace, and importing may write anywhere in it.
 * @param {string} namespace
 * @param {HTMLElement} outcome shows the result of an import
 * @param {() => void} refresh
 */
export function transferButtons(namespace, outcome, refresh) {
  const everything = { namespace, group: "*", name: "config/*" };
  return [
    session.may("r", everything) && button(t("export"), () => exportDialog(namespace)),
    session.may("w", everything) &&
      button(t("import"), async () => {
        outcome.replaceChildren();
        const report = await importDialog(namespace);
        if (Array.isArray(report)) replace(outcome, report);
        refresh();
      }),
  ];
}
