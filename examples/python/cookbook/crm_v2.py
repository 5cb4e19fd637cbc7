"""Version 2 of the customer in crm_v1.py, which replaces one address by a list."""

from typing import Annotated

import troupe

app = troupe.App("crm", version=2)


@app.actor
class Customer:
    emails: list[str] = []  # the last one is current
    email: Annotated[str, troupe.Retired] = ""

    def migrate(self, c: troupe.Context, version: int) -> None:
        if version < 2 and self.email:
            self.emails = [self.email]

    @troupe.api
    def set_email(self, c: troupe.Context, address: str) -> None:
        self.emails.append(address)

    @troupe.query
    def history(self, c: troupe.Context) -> list[str]:
        return self.emails


if __name__ == "__main__":
    app.run()
