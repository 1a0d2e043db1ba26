import { describeProxy } from "./_test_proxy_suite.ts";

describeProxy("haproxy");
