// oxlint-disable no-template-curly-in-string -- these are the variables of other languages
import { expect, test } from "bun:test";
import { isPlaceholder } from "./placeholder.ts";

test.each([
  "${MANAGEMENT_TOKEN}",
  "${TOKEN:?set it}",
  "${{ secrets.TOKEN }}",
  "$TOKEN",
  "$join_token_2",
  "$(TOKEN)",
  "$(cat /run/secrets/token)",
  "%TOKEN%",
  "{{ konsul_token }}",
  "<%= @token %>",
  '"${TOKEN}"',
  "'$TOKEN'",
  "${TOKEN}\n",
])("%s is a placeholder", (secret) => expect(isPlaceholder(secret)).toBe(true));

test.each(["", "$", "pa$SWORD", "$xK3jD9fj3kdL", "$2b$12$abcdefgh", "prod-${TOKEN}-x", "%x", "{a}", "$TOKEN!"])(
  "%j is a secret",
  (secret) => expect(isPlaceholder(secret)).toBe(false),
);
