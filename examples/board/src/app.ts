// The handlers and the workflow.

import { App, attempt, Reject, RunCancelled, StepFailed } from "troupe";
import { Board, type BoardState, FREE_CARDS, PRO_CARDS, Subscription, User } from "./types.js";

export const MONTH_MS = 30 * 86_400_000;

export const app = new App("board");

/** A token outlasts `unshare`, so handlers check end users again. Accounts are trusted. */
function checkMember(c: { caller: string; key: string; state: BoardState }): void {
  const members = [c.key, ...c.state.guests].map((name) => `user:${name}`);
  if (c.caller.startsWith("user:") && !members.includes(c.caller)) {
    throw new Reject("This board is not shared with you.");
  }
}

app.actor(Board, {
  show(c) {
    checkMember(c);
    return c.state;
  },
  addCard(c, { title }) {
    checkMember(c);
    const limit = c.state.billing === "on" || c.now < c.state.proUntil ? PRO_CARDS : FREE_CARDS;
    if (c.state.cards.length >= limit) throw new Reject(`This plan allows ${limit} cards.`);
    c.state.cards.push({ id: ++c.state.lastId, title, column: "todo", assignee: null });
    c.publish("changed");
  },
  editCard(c, { id, changes }) {
    checkMember(c);
    const card = c.state.cards.find((one) => one.id === id);
    if (!card) throw new Reject("This card has been deleted.");
    if (changes.assignee && ![c.key, ...c.state.guests].includes(changes.assignee)) {
      throw new Reject(`Share the board with ${changes.assignee} first.`);
    }
    Object.assign(card, changes); // An absent field stays, and null clears the assignee.
    c.publish("changed");
  },
  deleteCard(c, { id }) {
    checkMember(c);
    c.state.cards = c.state.cards.filter((card) => card.id !== id);
    c.publish("changed");
  },

  // Only the owner's token permits these two.
  share(c, { user }) {
    if (user === c.key || c.state.guests.includes(user)) return;
    c.state.guests.push(user);
    c.send(User, user, "setAccess", { board: c.key, isGuest: true });
    c.publish("changed");
  },
  unshare(c, { user }) {
    if (!c.state.guests.includes(user)) return;
    c.state.guests = c.state.guests.filter((guest) => guest !== user);
    for (const card of c.state.cards) if (card.assignee === user) card.assignee = null;
    c.send(User, user, "setAccess", { board: c.key, isGuest: false });
    c.publish("changed");
  },

  // No user's token permits this, because the caller sets the price.
  subscribe(c, { cents }) {
    if (c.state.billing !== "off") return;
    c.state.billing = "starting";
    c.state.subscription = `${c.key}/${++c.state.lastId}`;
    c.send(Subscription, c.state.subscription, "start", { board: c.key, cents });
    c.publish("changed");
  },
  paid(c) {
    c.state.billing = "on";
    c.state.monthsPaid++;
    c.state.proUntil = new Date(Math.max(c.now.getTime(), c.state.proUntil.getTime()) + MONTH_MS);
    c.publish("changed");
  },
  unsubscribed(c) {
    c.state.billing = "off";
    c.publish("changed");
  },
});

app.actor(User, {
  boards: (c) => c.state.boards,
  setAccess(c, { board, isGuest }) {
    c.state.boards = c.state.boards.filter((one) => one !== board);
    if (isGuest) c.state.boards.push(board);
    c.publish("changed");
  },
});

app.workflow(Subscription, async (w, { board, cents }) => {
  try {
    for (;;) {
      // A cancellation must not come between a charge and the month that it pays for.
      await w.shielded(async () => {
        // Call your payment provider here, with this key as the idempotency key.
        await w.step("charge", () => console.log(`charging ${cents} cents: ${attempt().key}`));
        await w.call(Board, board, "paid");
      });
      await w.sleep(MONTH_MS);
    }
  } catch (error) {
    if (!(error instanceof RunCancelled || error instanceof StepFailed)) throw error;
    await w.shielded(async () => await w.call(Board, board, "unsubscribed"));
  }
});
