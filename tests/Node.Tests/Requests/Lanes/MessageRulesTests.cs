using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class MessageRulesTests
{
    [Fact]
    public void Every_message_kind_should_have_a_rule() =>
        Assert.Equal([MessageKind.None], Enum.GetValues<MessageKind>().Where(kind => MessageRules.Of(kind) is null));

    /// <summary>Control messages share one rule: they travel only over the Akka port, which admits only trusted peers.</summary>
    [Fact]
    public void No_control_message_should_fit_on_a_lane()
    {
        var controls = new[] { typeof(IControlMessage).Assembly, typeof(AkkaKvNode).Assembly }.SelectMany(assembly => assembly.GetTypes())
            .Where(type => type.IsAssignableTo(typeof(IControlMessage)) && !type.IsInterface).ToList();
        Assert.Contains(typeof(RingDecided), controls);
        Assert.All(controls, type => Assert.False(type.IsAssignableTo(typeof(IProtocolMessage)), $"{type.Name} needs a MessageRule"));
    }
}
