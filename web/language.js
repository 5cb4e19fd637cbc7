// The console's texts in the user's language, from one table per language in texts/.
import { chinese } from "./texts/chinese.js";
import { english } from "./texts/english.js";

/** @typedef {keyof typeof english} TextKey */
/** @typedef {"en" | "zh"} Language */

const TABLES = { en: english, zh: chinese };
const CHOSEN = "troupe.language";

/**
 * @returns {Language} the stored choice, or else the browser's first supported language
 */
function find() {
  const wanted = [localStorage.getItem(CHOSEN) ?? "", ...navigator.languages];
  for (const one of wanted) {
    const short = one.slice(0, 2).toLowerCase();
    if (short === "en" || short === "zh") return short;
  }
  return "en";
}

export const language = find();
/** For formatting dates and numbers. */
export const locale = language === "zh" ? "zh-CN" : "en-GB";

/** Takes effect after a reload. */
export function chooseOtherLanguage() {
  localStorage.setItem(CHOSEN, language === "zh" ? "en" : "zh");
}

/**
 * t("page.of", {page: 2, last: 7}) → "page 2 of 7"
 * @param {TextKey} key
 * @param {Record<string, string | number>} [values]
 * @returns {string}
 */
export function t(key, values = {}) {
  return TABLES[language][key].replace(/\{(\w+)\}/g, (whole, name) =>
    String(values[name] ?? whole),
  );
}
