"""Version 1 of a customer, with one address. See crm_v2.py."""

import troupe

app = troupe.App("crm")


@app.actor
class Customer:
    email: str = ""

    @troupe.api
    def set_email(self, c: troupe.Context, address: str) -> None:
        self.email = address


if __name__ == "__main__":
    app.run()
