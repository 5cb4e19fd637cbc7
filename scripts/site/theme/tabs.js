// Shows the same language in all sets of tabs, and remembers it across pages.
/* global document, window */
"use strict";

{
  const CHOSEN = "troupe.tab";
  /** @type {NodeListOf<HTMLInputElement>} */
  const tabs = document.querySelectorAll(".tabbed-set > input");

  /** @param {HTMLInputElement} tab */
  const titleOf = (tab) => tab.labels?.[0].textContent ?? "";

  /** @param {string | null} title */
  const show = (title) => {
    for (const tab of tabs) if (titleOf(tab) === title) tab.checked = true;
  };

  for (const tab of tabs) {
    tab.addEventListener("change", () => {
      show(titleOf(tab));
      window.localStorage.setItem(CHOSEN, titleOf(tab));
    });
  }
  show(window.localStorage.getItem(CHOSEN));
}
