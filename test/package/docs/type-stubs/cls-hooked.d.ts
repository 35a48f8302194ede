export declare function createNamespace(name: string): object;
