"""An auction whose watchers see every new highest bid."""

from dataclasses import dataclass

import troupe

app = troupe.App("market")


@dataclass
class Bid:
    bidder: str = ""
    cents: int = 0


@app.actor(name="auction", event=Bid)
class Auction:
    highest: Bid

    @troupe.api
    def bid(self, c: troupe.Context, bidder: str, cents: int) -> None:
        if cents <= self.highest.cents:
            raise troupe.Reject("the bid is too low")
        self.highest = Bid(bidder, cents)
        c.publish(self.highest)

    @troupe.query
    def show(self, c: troupe.Context) -> Bid:
        return self.highest


if __name__ == "__main__":
    app.run()
