namespace AkkaKv.Node;

/// <summary>
/// Marks the messages that repair components exchange, within a node and between nodes. <c>RepairSerializer</c> serializes them.
/// </summary>
internal interface IRepairMessage;
