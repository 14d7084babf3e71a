using Akka.Cluster.Sharding;

namespace AkkaKv.Node;

/// <summary>Tells cluster sharding which job an order is for: one entity for each partition, in 64 shards.</summary>
internal sealed class RepairExtractor : IMessageExtractor
{
    /// <inheritdoc/>
    public string? EntityId(object message) => message is RepairOrder order ? Text(order.Partition) : null;

    /// <inheritdoc/>
    public object EntityMessage(object message) => message;

    /// <inheritdoc/>
    public string? ShardId(object message) => message is RepairOrder order ? Text(order.Partition % 64) : null;

    /// <inheritdoc/>
    public string ShardId(string entityId, object? messageHint = null) =>
        Text(int.Parse(entityId, System.Globalization.CultureInfo.InvariantCulture) % 64);

    private static string Text(int number) => number.ToString(System.Globalization.CultureInfo.InvariantCulture);
}
