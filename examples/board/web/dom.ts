// Builds elements from text, never from HTML, and shows the errors of the user's actions.

export function find<E extends HTMLElement>(selector: string): E {
  const found = document.querySelector<E>(selector);
  if (!found) throw new Error(`the page has no ${selector}`);
  return found;
}

export const input = find<HTMLInputElement>;

export function element(tag: string, ...children: (Node | string)[]): HTMLElement {
  const created = document.createElement(tag);
  created.append(...children);
  return created;
}

export function showError(error: unknown): void {
  find("[role=alert]").textContent = error instanceof Error ? error.message : String(error);
}

export function perform(action: () => unknown): void {
  showError("");
  Promise.resolve().then(action).catch(showError);
}

export function button(label: string, action: () => unknown): HTMLElement {
  return Object.assign(element("button", label), { onclick: () => perform(action) });
}

/** For a form with one field. */
export function onSubmit(form: string, action: (value: string) => unknown): void {
  find(form).onsubmit = (event) => {
    event.preventDefault();
    const { value } = input(`${form} input`);
    find<HTMLFormElement>(form).reset();
    perform(() => action(value));
  };
}
