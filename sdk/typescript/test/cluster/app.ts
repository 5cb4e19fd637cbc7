// The worker of the cluster tests.

import { app } from "./bank-app.js";

void app.run();  // CommonJS has no top-level await.
