using System.Text;
using Akka.Actor;
using Akka.Hosting;
using AkkaKv.Hosting;
using AkkaKv.Protocol;

var builder = Host.CreateApplicationBuilder(args);
builder.Services.AddAkkaKvClient("kv").AddAkka("shop", akka => akka.WithAkkaKvClient()
    .WithActors((system, _, di) => system.ActorOf(di.Props<Greeter>()).Tell("john")));
builder.Build().Run();

sealed class Greeter : ReceiveActor
{
    public Greeter(IRequiredActor<AkkaKvActor> kv)
    {
        Receive<string>(name => kv.ActorRef.Tell(new Put("name", name)));
        Receive<Written>(_ => kv.ActorRef.Tell(new Get("name")));
        Receive<Found>(found => Console.WriteLine($"Hello, {Encoding.UTF8.GetString(found.Value.Span)}"));
        Receive<RequestFailure>(failure => Console.WriteLine(failure.Message));
    }
}
