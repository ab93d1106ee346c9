import { agentCommand, type Command } from "../command.ts";

export const LOGIN_COMMANDS: readonly Command[] = [
  agentCommand("login", "Log in with single sign-on or a JWT, and save the token for later commands", {
    flags: [
      { name: "method", value: "NAME", help: "the auth method (default: the only one of type oidc)" },
      { name: "device", help: "show a code to enter in a browser on any device, as in an SSH session" },
      { name: "no-browser", help: "print the provider's URL instead of opening it" },
      {
        name: "callback-addr",
        value: "HOST:PORT",
        help: "loopback address to which the provider redirects the browser (default: localhost:8550)",
      },
      { name: "bearer-token-file", value: "FILE", help: "log in with the JWT in this file; - reads standard input" },
      {
        name: "token-sink-file",
        value: "FILE",
        help: "write the token's secret to this file, instead of saving the login; - prints it",
      },
      { name: "meta", value: "NAME=VALUE", help: "metadata for the token's description", isRepeatable: true },
      { name: "token", value: "TOKEN", help: "rejected, as a login needs no token" },
      { name: "token-file", value: "FILE", help: "rejected; for a JWT, use --bearer-token-file" },
    ],
    note: "Later commands use the login at the same --http-addr, unless a flag or KONSUL_TOKEN gives a token.",
    load: async () => (await import("../login/login.ts")).login,
  }),
  agentCommand("logout", "Delete the token of a login; by default, the saved one", {
    load: async () => (await import("../login/logout.ts")).logout,
  }),
];
