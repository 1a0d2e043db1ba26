import { useCluster, useStore } from "./app.js";

void useCluster().then(useStore);
