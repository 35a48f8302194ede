interface PrismaConfig {
  readonly experimental: { readonly externalTables: boolean };
  readonly tables: { readonly external: string[] };
}
export declare function defineConfig(config: PrismaConfig): PrismaConfig;
