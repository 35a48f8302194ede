/** Imports a package for the specs, which cannot resolve the packages of this folder themselves. */
export const importPackage = (name) => import(name);
