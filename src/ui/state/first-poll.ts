import { poll } from "./poll.ts";

// `main.tsx` imports this before everything else.
poll();
