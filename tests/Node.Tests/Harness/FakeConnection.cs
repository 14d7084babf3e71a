using Akka.Actor;
using Akka.TestKit;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>A lane connection that passes what it sends to a probe.</summary>
internal sealed class FakeConnection(TestProbe sent) : LaneConnection
{
    public TestProbe Sent => sent;

    public int Listeners { get; private set; }

    public bool IsDisposed { get; private set; }

    public override void Listen(Action<IProtocolMessage> received, Action<string> ended) => Listeners++;

    public override bool Send(IProtocolMessage message)
    {
        sent.Ref.Tell(message is LaneFrame frame ? frame.ToOwned() : message);
        return true;
    }

    public override void Dispose() => IsDisposed = true;
}
