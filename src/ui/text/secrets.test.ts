import { expect, test } from "bun:test";
import { looksSecret } from "./secrets.ts";

test.each([
  ["shop/db-password", "x"],
  ["shop/DB_PASS", "x"],
  ["shop/secrets/db", "x"],
  ["shop/authToken", "x"],
  ["shop/stripe_api_key", "x"],
  ["shop/server.key", "x"],
  ["shop/db", "postgres://shop:hunter2@db:5432/shop"],
  ["shop/db", "redis://:hun/ter2@cache"],
  ["shop/db", "shop:hunter2@tcp(db:3306)/shop"],
  ["shop/db", "postgres://shop:hunter2hunt…"],
  ["shop/db", "…ter2@db:5432/shop"],
  ["shop/db", "jdbc:postgresql://db/shop?user=shop&password=hunter2"],
  ["shop/app.yaml", "+  password: hunter2"],
  ["shop/app.json", '{"port": 80, "clientSecret": "hunter2"}'],
  ["shop/pem", "-----BEGIN EC PRIVATE KEY----- MHcC"],
  ["shop/pem", "MIIEvQIBADANBgkqhkiG9w0BAQEFAASCBKcwggSjAgEAAoIBAQC7VJTUt9Us8cKj"],
  ["shop/db", "…sword=hunter2&timeout=5"],
  ["shop/app.json", '…": "hunter2", "port": 80}'],
  ["shop/app.json", '…JhbGciOiJIUzI1NiIsInR5cCI6"}'],
  ["shop/db", "[…120 characters…]ter2@db:5432/shop"],
  ["shop/db", "postgres://shop:hunter2hunt[…120 characters…]"],
  ["shop/db", "host=db[…120 characters…]word=hunter2"],
])("%s with %s looks like a secret", (name, text) => expect(looksSecret(name, text)).toBe(true));

test.each([
  ["shop/prod/port", "8o"],
  ["shop/bypass-cache", "true"],
  ["shop/partition-key", "id"],
  ["shop/db", "postgres://shop@db:5432/shop"],
  ["shop/url", "http://db:5432"],
  ["shop/url", "http://db:5432/health"],
  ["shop/url", "http://[::1]:80"],
  ["shop/app.json", '{"owner":"ada@example.com"}'],
  ["shop/app.yaml", "timeout: 50ms"],
  ["shop/app.json", '…meout": 50, "port": 80}'],
  ["shop/host", "…payments-web-1-eu-west"],
  ["shop/url", "http://db:5432[…120 characters…]retries=3"],
])("%s with %s does not", (name, text) => expect(looksSecret(name, text)).toBe(false));
