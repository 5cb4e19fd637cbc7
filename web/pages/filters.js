// Search fields and pagination for a list, stored in the URL. Independent of what is listed.
import { keepInAddress, linkTo, readAddress } from "../address.js";
import { Rejection } from "../api.js";
import { t } from "../language.js";
import { h } from "../page.js";

/** @param {import("../page.js").Context} context */
export function filtersOf({ query, refresh }) {
  let page = Math.max(1, Math.floor(Number(query.get("page"))) || 1);
  /**
   * @param {string} name
   * @param {string} value
   */
  const change = (name, value) => {
    page = 1;
    query.set(name, value);
    query.delete("from");
    keepInAddress({ [name]: value, page: "", from: "" });
    refresh();
  };
  /** @type {Map<HTMLInputElement, string>} the fields for numbers and times, with their labels */
  const typed = new Map();
  /**
   * Such a field has an empty value if its text, or its parameter in the URL, is incomplete.
   * @param {HTMLInputElement} field
   */
  const isIncomplete = (field) =>
    field.validity.badInput || (field.value === "" && Boolean(query.get(field.name)));
  return {
    /** Throws if a field is incomplete, because ignoring it would select more than was meant. */
    requireComplete() {
      for (const field of typed.keys()) field.ariaInvalid = isIncomplete(field) ? "true" : null;
      const [, label] = [...typed].find(([field]) => isIncomplete(field)) ?? [];
      if (label) throw new Rejection(400, t("filter.incomplete", { field: label }));
    },
    get page() {
      return page;
    },
    /** @param {string} name */
    value: (name) => query.get(name)?.trim() ?? "",
    set: change,
    /**
     * @param {string} label
     * @param {string} name
     * @param {boolean} [required] for a field in a form
     */
    text: (label, name, required) =>
      h(
        "label",
        {},
        label,
        h("input", {
          type: "search",
          required,
          value: query.get(name) ?? "",
          spellcheck: "false",
          oninput: (/** @type {Event & {target: HTMLInputElement}} */ event) =>
            change(name, event.target.value),
        }),
      ),
    /**
     * @param {string} label
     * @param {string} name
     * @param {"number" | "datetime-local"} type
     */
    input(label, name, type) {
      const update = () => change(name, field.value);
      // A browser sends no input event while the value stays empty.
      const onkeyup = (/** @type {KeyboardEvent} */ { key }) =>
        field.value === "" && key !== "Tab" && update();
      const value = query.get(name) ?? "";
      const field = h("input", { type, name, value, oninput: update, onkeyup });
      typed.set(field, label);
      return h("label", {}, label, field);
    },
    /**
     * @param {string} label
     * @param {string} name
     */
    check: (label, name) =>
      h(
        "label",
        { class: "check" },
        h("input", {
          type: "checkbox",
          checked: query.get(name) === "true",
          onchange: (/** @type {Event & {target: HTMLInputElement}} */ event) =>
            change(name, event.target.checked ? "true" : ""),
        }),
        ` ${label}`,
      ),
    /**
     * @param {string} label
     * @param {string} name
     * @param {[string, string][]} choices values with their texts
     */
    choice: (label, name, choices) =>
      h(
        "label",
        {},
        label,
        h(
          "select",
          {
            value: query.get(name) ?? "",
            onchange: (/** @type {Event & {target: HTMLSelectElement}} */ event) =>
              change(name, event.target.value),
          },
          choices.map(([value, text]) => h("option", { value }, text)),
        ),
      ),
    /**
     * Links to the first and the next page of a list whose length is unknown.
     * @param {string} parameter holds the page's start
     * @param {string | number | bigint | null} next
     * @param {string} [at] the list's place, if it is not near the top of the page
     */
    pageLinks(parameter, next, at = "") {
      const { name, parts } = readAddress();
      /**
       * @param {string} text
       * @param {string} from
       */
      const link = (text, from) => {
        const href = linkTo(name, parts, { ...Object.fromEntries(query), [parameter]: from, at });
        return h("a", { href, "data-focus": `${parameter} ${text}` }, text);
      };
      const links = [
        query.get(parameter) && link(t("page.first"), ""),
        next !== null && link(t("page.next"), String(next)),
      ];
      return links.some(Boolean) && h("p", { class: "bar small" }, links);
    },
    /** @param {number} to the page number; adds an entry to the browser's history */
    go(to) {
      const { name, parts, query: parameters } = readAddress();
      location.hash = linkTo(name, parts, {
        ...Object.fromEntries(parameters),
        page: to === 1 ? "" : String(to),
      });
    },
  };
}
