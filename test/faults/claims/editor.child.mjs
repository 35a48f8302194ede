// One instance of the edit lock in docs/recipes/edit-lock.md. Started by guide.spec.ts.
import { once } from 'node:events';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { TypeOrmModule } from '@nestjs/typeorm';
import { LockModule, LockService } from 'nestjs-locked';

const [folder, lockUrl, url] = process.argv.slice(2);
const { Document } = await import(`${folder}/document.entity.js`);
const { EditorController } = await import(`${folder}/editor.controller.js`);

class AppModule {}
const database = TypeOrmModule.forRoot({ type: 'postgres', url, entities: [Document], synchronize: true });
Module({ imports: [database, LockModule.forRoot({ backend: lockUrl })], controllers: [EditorController] })(AppModule);
const app = await NestFactory.create(AppModule, { logger: ['error'] });

// Imitates authentication.
app.use((request, _response, next) => {
  request.user = { name: request.headers['x-user'] };
  next();
});

// Imitates a pause: a save of the document with ID 2 stops after it has renewed the claim, until the spec sends a message.
const locks = app.get(LockService);
const { claim } = locks;
locks.claim = async (key, options) => {
  const result = await claim(key, options);
  if (key !== 'document:2' || !options.ifToken) return result;
  process.send('paused');
  await once(process, 'message');
  return result;
};

await app.listen(0, '127.0.0.1');
process.send(await app.getUrl());
