export declare function getConnectionToken(): string;
