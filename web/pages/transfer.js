// Exports and imports configurations as a zip file in the format of the Nacos console.
import { configurations } from "../api.js";
import { ask, field } from "../dialog.js";
import { t } from "../language.js";
import { button, h } from "../page.js";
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

/** @param {string} namespace */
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
            h("option", { value: "ABORT" }, t("import.abort")),
            h("option", { value: "SKIP" }, t("import.skip")),
            h("option", { value: "OVERWRITE" }, t("import.overwrite")),
          ),
        ),
      ),
    ],
    act: async (form, { isRepeat }) => {
      const done = await configurations.import(namespace, form, String(form.get("policy")));
      const refused = (done.failData ?? []).map(
        (one) => `${one.group}/${one.dataId}: ${one.reason}`,
      );
      const counts = { published: done.succCount ?? 0, skipped: done.skipCount ?? 0 };
      const summary = [t("import.done", counts), ...refused].join("; ");
      return isRepeat ? `${summary} ${t("submit.uncounted")}` : summary;
    },
  });

/**
 * Exporting reads the whole namespace, and importing may write anywhere in it.
 * @param {string} namespace
 * @param {() => void} refresh
 */
export function transferButtons(namespace, refresh) {
  const done = h("span", { class: "dim", role: "status" });
  const everything = { namespace, group: "*", name: "config/*" };
  return [
    session.may("r", everything) && button(t("export"), () => exportDialog(namespace)),
    session.may("w", everything) &&
      button(t("import"), async () => {
        const data = await importDialog(namespace);
        if (typeof data === "string") done.textContent = data;
        refresh();
      }),
    done,
  ];
}
