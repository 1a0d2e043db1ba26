// The keys and the certificate that this node has loaded.
import { Gauge, type Registry } from "prom-client";
import type { Core } from "../core/core.ts";
import { registerGauge } from "./instruments.ts";

export function registerCredentialMetrics(registry: Registry, { credentials }: Core): void {
  new Gauge({
    name: "dnd_cluster_key_info",
    help: "1 for each cluster key that this node has loaded; it encrypts with the primary key",
    labelNames: ["fingerprint", "primary"],
    registers: [registry],
    collect() {
      this.reset();
      for (const [index, fingerprint] of credentials.status.keyFingerprints.entries()) {
        this.set({ fingerprint, primary: String(index === 0) }, 1);
      }
    },
  });

  registerGauge(registry, {
    name: "dnd_tls_certificate_expiry_timestamp_seconds",
    help: "Unix time at which the loaded TLS certificate expires; absent without a certificate",
    read() {
      const { certificateExpiresAtMs } = credentials.status;
      return certificateExpiresAtMs === undefined ? undefined : certificateExpiresAtMs / 1000;
    },
  });
  registerGauge(registry, {
    name: "dnd_last_reload_failed",
    help: "Whether the last reload of the key, token and TLS files failed (1) or not (0)",
    read: () => Number(credentials.status.lastReloadFailed),
  });
}
