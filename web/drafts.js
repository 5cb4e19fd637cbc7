// Unpublished drafts, kept per tab across a cancel, a reload or an expired login. Independent of
// their content.

const PREFIX = "troupe.draft.";
/**
 * @type {Map<string, string>} drafts that do not fit in the browser's storage; they are lost when
 * the page closes, so the user is warned first
 */
const unkept = new Map();

/**
 * @param {string} key
 * @param {Record<string, string>} fields
 */
export function keepDraft(key, fields) {
  const text = JSON.stringify(fields);
  unkept.delete(key);
  try {
    sessionStorage.setItem(PREFIX + key, text);
  } catch {
    sessionStorage.removeItem(PREFIX + key);
    unkept.set(key, text);
  }
}

/**
 * @param {string} key
 * @returns {Record<string, string> | null}
 */
export function draftOf(key) {
  const text = unkept.get(key) ?? sessionStorage.getItem(PREFIX + key);
  return text ? JSON.parse(text) : null;
}

/** @param {string} key */
export function dropDraft(key) {
  unkept.delete(key);
  sessionStorage.removeItem(PREFIX + key);
}

const storedKeys = () => Object.keys(sessionStorage).filter((key) => key.startsWith(PREFIX));

export const hasDrafts = () => unkept.size > 0 || storedKeys().length > 0;

export function dropAllDrafts() {
  unkept.clear();
  for (const key of storedKeys()) sessionStorage.removeItem(key);
}

window.addEventListener("beforeunload", (event) => {
  if (unkept.size > 0) event.preventDefault();
});
