export declare function captureException(exception: unknown): string;
