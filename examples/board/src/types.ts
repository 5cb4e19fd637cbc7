// The declarations that the worker, the backend and the page share.

import { actor, workflow } from "troupe/client";
import * as z from "zod";

export const FREE_CARDS = 5;
export const PRO_CARDS = 500;
export const PRICE_CENTS = 900;

/** Without a slash, so that the prefix "ann/" covers no other user's subscription. */
export const Name = z.string().regex(/^[a-z]{1,20}$/, "a name has 1 to 20 lowercase letters");
export const Column = z.enum(["todo", "doing", "done"]);
export const Card = z.object({
  title: z.string().trim().min(1).max(200),
  column: Column,
  assignee: Name.nullable(),
});
export type Card = z.infer<typeof Card>;

const BoardState = z.object({
  cards: z.array(Card.extend({ id: z.int() })),
  lastId: z.int(),
  guests: z.array(Name),
  billing: z.enum(["off", "starting", "on"]),
  /** The key of the latest run of `Subscription`. */
  subscription: z.string(),
  monthsPaid: z.int(),
  proUntil: z.date().default(new Date(0)),
});
export type BoardState = z.infer<typeof BoardState>;

/** Its key is its owner's name. */
export const Board = actor("Board", {
  state: BoardState,
  // A removed guest can watch until their token expires, so events have no content.
  event: z.literal("changed"),
  api: {
    addCard: { params: Card.pick({ title: true }) },
    editCard: { params: z.object({ id: z.int(), changes: Card.partial() }) },
    deleteCard: { params: z.object({ id: z.int() }) },
    share: { params: z.object({ user: Name }) },
    unshare: { params: z.object({ user: Name }) },
    subscribe: { params: z.object({ cents: z.int() }) },
  },
  internal: { paid: {}, unsubscribed: {} },
  queries: { show: { result: BoardState } },
});

/** Lists the boards that are shared with one user. */
export const User = actor("User", {
  state: z.object({ boards: z.array(Name) }),
  event: z.literal("changed"),
  internal: { setAccess: { params: z.object({ board: Name, isGuest: z.boolean() }) } },
  queries: { boards: { result: z.array(Name) } },
});

export const Subscription = workflow("Subscription", {
  input: z.object({ board: Name, cents: z.int() }),
});
