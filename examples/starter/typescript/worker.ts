// The worker, which executes the app's code for the cluster.
import { app } from "./app.js";

await app.run(); // Connects to TROUPE_ENDPOINTS, by default the nodes of `troupectl local`.
