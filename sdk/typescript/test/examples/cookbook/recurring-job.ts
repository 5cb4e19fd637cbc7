// A job that runs every day.

import { actor, App } from "troupe";

export const app = new App("lobby");

const Janitor = actor("Janitor", { internal: { begin: {}, sweep: {} } });

app.actor(Janitor, {
  begin: (c) => c.setTimer("daily", { cron: "0 3 * * *" }, "sweep"),
  sweep: () => console.log("sweeping"),
});
app.onStart(Janitor, "main", "begin");
