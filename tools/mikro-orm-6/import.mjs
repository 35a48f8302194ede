// MikroORM 6 compares its version with the packages of the working directory, which has version 7.
process.env.MIKRO_ORM_ALLOW_VERSION_MISMATCH = '1';

/** Imports a package for the specs, which cannot resolve the packages of this folder themselves. */
export const importPackage = (name) => import(name);
