// Calls and watches the actors directly, with a token from the backend.

import { Client, TroupeError } from "troupe/client";
import {
  Board, type BoardState, type Card, Column, FREE_CARDS, PRICE_CENTS, Subscription, User,
} from "../src/types.js";
import { button, element, find, input, onSubmit, perform, showError } from "./dom.js";

const query = new URLSearchParams(location.search);
const user = query.get("user") || "ann";
const owner = query.get("board") || user;

async function callBackend(method: string, path: string): Promise<string> {
  const response = await fetch(path, { method, headers: { "Demo-User": user } });
  // The client retries a token function after a plain Error.
  if (response.status === 400) throw new TroupeError("invalid_argument", await response.text());
  if (!response.ok) throw new Error(await response.text());
  return response.text();
}

const client = new Client("board", {
  endpoints: await callBackend("GET", "/endpoints"),
  token: () => callBackend("POST", `/token?board=${encodeURIComponent(owner)}`),
  timeoutMs: Infinity, // The page waits out any outage.
});
const board = client.ref(Board, owner);
const me = client.ref(User, user);

async function showEach<T>(values: AsyncIterable<T>, show: (value: T) => void): Promise<void> {
  for await (const value of values) show(value);
}

function edit(id: number, card: Card): void {
  input("#title").value = card.title;
  input("#assignee").value = card.assignee ?? "";
  find("#edit").onsubmit = () => {
    const title = input("#title").value;
    const assignee = input("#assignee").value || null;
    // Only the changed fields, so that another user's edit of the others survives.
    const changes: Partial<Card> = {};
    if (title !== card.title) changes.title = title;
    if (assignee !== card.assignee) changes.assignee = assignee;
    perform(() => board.call("editCard", { id, changes }));
  };
  find<HTMLDialogElement>("dialog").showModal();
}

function cardItem({ id, ...card }: Card & { id: number }): HTMLElement {
  const [label, column] = ({
    todo: ["Start", "doing"], doing: ["Finish", "done"], done: ["Reopen", "todo"],
  } as const)[card.column];
  return element("li", element("p", card.title), element("small", card.assignee ?? ""),
    button("Edit", () => edit(id, card)),
    button("Delete", () => board.call("deleteCard", { id })),
    button(label, () => board.call("editCard", { id, changes: { column } })));
}

function showPlan({ billing, subscription, proUntil }: BoardState): void {
  const plan = proUntil > new Date()
    ? `Pro, paid until ${proUntil.toLocaleDateString()}`
    : `Free, up to ${FREE_CARDS} cards`;
  find("#plan").replaceChildren(element("p", plan), {
    off: button(`Subscribe: $${PRICE_CENTS / 100}/month`, () => callBackend("POST", "/subscribe")),
    starting: "Charging…",
    on: button("Cancel subscription", () => client.workflow(Subscription, subscription).cancel()),
  }[billing]);
}

function showBoard(state: BoardState): void {
  for (const column of Column.options) {
    const cards = state.cards.filter((card) => card.column === column);
    find(`#${column}`).replaceChildren(...cards.map(cardItem));
  }
  find("#guests").replaceChildren(...state.guests.map((guest) => element("li",
    element("small", guest), button("Remove", () => board.call("unshare", { user: guest })))));
  showPlan(state);
  find("main").hidden = false;
}

function showLinks(shared: string[]): void {
  find("nav").replaceChildren(...[user, ...shared].map((name) =>
    Object.assign(element("a", name === user ? "My board" : `${name}'s board`), {
      href: `?user=${user}&board=${name}`,
      ariaCurrent: name === owner ? "page" : null,
    })));
}

input("[name=user]").value = user;
find("aside").hidden = owner !== user;
onSubmit("#add", (title) => board.call("addCard", { title }));
onSubmit("#share", (guest) => board.call("share", { user: guest }));
showEach(me.follow("boards"), showLinks).catch(showError);
showEach(board.follow("show"), showBoard).catch((error) => {
  const isForbidden = error instanceof TroupeError && error.code === "forbidden";
  find("main").hidden = true;
  showError(isForbidden ? "This board is not shared with you." : error);
});
