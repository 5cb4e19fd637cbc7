// An auction whose watchers see every new highest bid.

import { actor, App, Reject } from "troupe";
import * as z from "zod";

export const app = new App("market");

const Bid = z.object({ bidder: z.string(), cents: z.int() });
export const Auction = actor("auction", {
  state: Bid,
  event: Bid,
  api: { bid: { params: Bid } },
  queries: { show: { result: Bid } },
});

app.actor(Auction, {
  bid(c, bid) {
    if (bid.cents <= c.state.cents) throw new Reject("the bid is too low");
    c.state = bid;
    c.publish(bid);
  },
  show: (c) => c.state,
});
