import ts from 'typescript';
import type { Project } from '../../support/package/project.js';

export interface Export {
  readonly subpath: string;
  readonly name: string;
  /** A class is listed twice: as a value and as a type. */
  readonly kind: 'value' | 'type';
}

const KINDS = [
  ['value', ts.SymbolFlags.Value],
  ['type', ts.SymbolFlags.Type],
] as const;

/** Lists what each subpath of the package installed in `project` exports. */
export function listExports(project: Project): Export[] {
  const entries = project.entries();
  const files = entries.map(({ file }) => file);
  const program = ts.createProgram(files, { module: ts.ModuleKind.NodeNext, noLib: true, types: [] });
  const checker = program.getTypeChecker();
  return entries.flatMap(({ subpath, file }) => {
    const source = program.getSourceFile(file);
    const module = source && checker.getSymbolAtLocation(source);
    if (!module) throw new Error(`The declaration file ${file} of ${subpath} is missing or is not a module.`);
    return checker.getExportsOfModule(module).flatMap((symbol) => {
      const { flags } = symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;
      return KINDS.filter(([, flag]) => flags & flag).map(([kind]) => ({ subpath, name: symbol.name, kind }));
    });
  });
}
