const SSL_OP_NO_TICKET = 0x4000;

/**
 * The TLS options of a listener that requires client certificates. A resumed session is not verified again, so with
 * tickets a client would outlive the expiry of its certificate.
 */
export const VERIFY_CLIENTS = { requestCert: true, rejectUnauthorized: true, secureOptions: SSL_OP_NO_TICKET } as const;
