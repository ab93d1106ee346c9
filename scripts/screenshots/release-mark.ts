// A PNG text chunk names the release that a picture shows, so that a test can read it.
const MARK = "tEXtSoftware\0Konsul ";
/** The signature and the IHDR chunk, which must come first. */
const HEADER_BYTES = 33;

export function withRelease(png: Buffer, version: string): Buffer {
  const typeAndData = Buffer.from(MARK + version);
  const chunk = Buffer.concat([Buffer.alloc(4), typeAndData, Buffer.alloc(4)]);
  chunk.writeUInt32BE(typeAndData.length - 4);
  chunk.writeUInt32BE(Bun.hash.crc32(typeAndData), chunk.length - 4);
  return Buffer.concat([png.subarray(0, HEADER_BYTES), chunk, png.subarray(HEADER_BYTES)]);
}

export function releaseOf(png: Buffer): string | undefined {
  const at = png.indexOf(MARK);
  return at === -1 ? undefined : png.toString("latin1", at + MARK.length, at + 4 + png.readUInt32BE(at - 4));
}
