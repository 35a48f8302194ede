interface PrismaConfig {
  readonly schema: string;
  readonly datasource: { readonly url: string | undefined };
  readonly experimental: { readonly externalTables: boolean };
  readonly tables: { readonly external: string[] };
}
export declare function defineConfig(config: PrismaConfig): PrismaConfig;
