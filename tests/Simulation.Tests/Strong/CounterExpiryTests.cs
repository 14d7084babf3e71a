using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

public sealed class CounterExpiryTests
{
    private static readonly Add Hit = new("hits", 1) { TimeToLive = TimeSpan.FromSeconds(1) };

    [Fact]
    public void Counter_should_get_its_expiry_only_when_it_is_created()
    {
        var register = new Register();
        foreach (var (now, sum, expiry) in new (long, long, long?)[] { (1, 1, 1_001), (1_000, 2, 1_001), (1_001, 1, 2_001) })
        {
            (register, var result) = register.Apply(Hit with { WriteId = new WriteId(Guid.Empty, (ulong)now) }, isRepeated: false, now);
            Assert.Equal((sum, expiry), (result!.Value.Number, register.ExpiresAtUnixMilliseconds));
        }
    }
}
