using Akka.Configuration;

namespace AkkaKv.Protocol.Tests;

public sealed class PersistenceSettingsTests
{
    [Fact]
    public void Cluster_id_should_be_absent_by_default() => Assert.Null(SettingsWith("").ClusterId);

    [Fact]
    public void Cluster_id_should_be_read_from_the_shared_section()
    {
        var id = new Guid("0b6e7f0c-51a4-4c58-9d55-3f1c2a7e8b90");

        Assert.Equal(id, SettingsWith($"akka.persistence.akkakv.cluster-id = \"{id}\"").ClusterId);
    }

    [Fact]
    public void Malformed_cluster_id_should_be_rejected()
    {
        var error = Assert.Throws<ConfigurationException>(() => SettingsWith("akka.persistence.akkakv.cluster-id = east"));

        Assert.Contains("cluster-id is 'east'", error.Message, StringComparison.Ordinal);
    }

    private static PersistenceSettings SettingsWith(string hocon)
    {
        var system = ConfigurationFactory.ParseString(hocon).WithFallback(AkkaKvPersistence.DefaultConfig());
        return PersistenceSettings.From(system.GetConfig(AkkaKvPersistence.JournalId), system);
    }
}
