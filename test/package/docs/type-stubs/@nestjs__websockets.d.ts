export declare function WebSocketGateway(): ClassDecorator;
export declare function SubscribeMessage(event: string): MethodDecorator;
export declare function MessageBody(): ParameterDecorator;
