// Starts an application for each backend URL in the arguments, and prints the startup error. No connection is made.
import 'reflect-metadata';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { LockModule } from 'nestjs-locked';

for (const backend of process.argv.slice(2)) {
  class App {}
  Module({ imports: [LockModule.forRoot({ backend })] })(App);
  const boot = NestFactory.createApplicationContext(App, { logger: false, abortOnError: false });
  const error = await boot.then(() => 'started', String);
  console.log(error);
}
