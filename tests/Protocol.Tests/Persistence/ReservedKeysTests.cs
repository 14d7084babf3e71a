using System.Text;

namespace AkkaKv.Protocol.Tests;

/// <summary>The keys of internal actors as release 72dfee1 wrote them, and similar-looking user keys.</summary>
public sealed class ReservedKeysTests
{
    [Theory]
    [InlineData("akka-persistence/journal/akkakv-repair-0/1")]
    [InlineData("akka-persistence/journal/akkakv-repair-255/head")]
    [InlineData("akka-persistence/snapshot/akkakv-repair-17/index")]
    [InlineData("akka-persistence/journal//system/sharding/akkakv-repairCoordinator/singleton/coordinator/12")]
    [InlineData("akka-persistence/snapshot//system/sharding/akkakv-repairCoordinator/singleton/coordinator/index")]
    [InlineData("akka-persistence/journal//sharding/akkakv-repairShard/63/head")]
    public void Key_of_the_clusters_own_actors_should_be_reserved(string key) =>
        Assert.True(ReservedKeys.Contains(Encoding.UTF8.GetBytes(key)));

    [Theory]
    [InlineData("")]
    [InlineData("akkakv-repair-0/1")]
    [InlineData("akka-persistence/journal/cart-7/1")]
    [InlineData("akka-persistence/journal/akkakv-repair-/1")]
    [InlineData("akka-persistence/journal/akkakv-repair-7")]
    [InlineData("akka-persistence/journal/akkakv-repair-shop/1")]
    [InlineData("akka-persistence/journal/akkakv-repair-7-shop/1")]
    [InlineData("akka-persistence/journal//sharding/cartShard/3/1")]
    [InlineData("akka-persistence/journal//system/sharding/cartCoordinator/singleton/coordinator/1")]
    public void User_key_should_not_be_reserved(string key) => Assert.False(ReservedKeys.Contains(Encoding.UTF8.GetBytes(key)));
}
