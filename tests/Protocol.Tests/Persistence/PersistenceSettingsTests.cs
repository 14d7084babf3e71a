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

    [Theory]
    [InlineData("", 24.0)]
    [InlineData("trim-interval = 2h", 2.0)]
    [InlineData("trim-interval = off", null)]
    [InlineData("trim-interval = 0ms", null)]
    public void Trim_interval_should_be_a_day_unless_it_is_set_or_off(string setting, double? hours) =>
        Assert.Equal(hours, SettingsWith($"akka.persistence.journal.akkakv {{ {setting} }}").TrimInterval?.TotalHours);

    [Fact]
    public void Short_trim_interval_should_be_rejected() =>
        Assert.Throws<ConfigurationException>(() => SettingsWith("akka.persistence.journal.akkakv.trim-interval = 1s"));

    private static PersistenceSettings SettingsWith(string hocon)
    {
        var system = ConfigurationFactory.ParseString(hocon).WithFallback(AkkaKvPersistence.DefaultConfig());
        return PersistenceSettings.From(system.GetConfig(AkkaKvPersistence.JournalId), system);
    }
}
