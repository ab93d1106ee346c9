/** The first line of a server's log that reports different data: the problem, or the reason of an exit. */
export function reportedDifference(log: string): string | undefined {
  return /^.*(?:data_differs|the data of this server).*$/m.exec(log)?.[0];
}
