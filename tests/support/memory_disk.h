// MemoryDisk: files in memory that model what survives a power cut.
//
// Each file has visible contents, durable contents and the unsynced changes
// between them; the same applies to the names in a directory. AfterPowerCut
// uses a seed to select the unsynced changes that survive:
//
// 1. Unsynced changes of a file are lost, survive completely, survive as a
//    prefix with a torn last write, or survive for each sector of 512 bytes
//    independently.
// 2. Unsynced changes of names survive as a prefix in each directory. A rename
//    happens completely or not at all.
// 3. Changes before a failed sync are visible, but a later sync does not make
//    them durable, as on Linux. A power cut may still keep some of them. File
//    sizes are journalled and not lost in this way.
// 4. A file whose name is durable and whose contents are not is empty or torn.
//
// Paths use '/'; "", "." and "/" are the root directory. Methods return errno
// values, which FaultFiles converts to statuses. FaultFiles also provides the
// locking.
#ifndef BARNABAS_TESTS_SUPPORT_MEMORY_DISK_H_
#define BARNABAS_TESTS_SUPPORT_MEMORY_DISK_H_

#include <cstdint>
#include <map>
#include <memory>
#include <random>
#include <string>
#include <string_view>
#include <vector>

namespace barnabas::support {

class MemoryDisk {
 public:
  // An unsynced change of a file.
  struct Change {
    // If true, the file size changes to `position`; otherwise a write at
    // `position`.
    bool is_truncate = false;
    int64_t position = 0;
    std::string bytes;
    // Whether a failed sync included this change.
    bool lost = false;

    // Applies the change to the earlier contents.
    void ApplyTo(std::string* content) const;
  };

  struct Node {
    bool is_directory = false;

    // Files.
    std::string bytes;
    std::string durable;
    std::vector<Change> changes;
    int64_t reserved_bytes = 0;
    int64_t modified_ms = 0;
    bool locked = false;

    // Directories.
    std::map<std::string, std::shared_ptr<Node>> names;
    std::map<std::string, std::shared_ptr<Node>> durable_names;
  };
  using NodePtr = std::shared_ptr<Node>;

  MemoryDisk();

  // Returns the node at `path`, or nullptr.
  NodePtr Find(std::string_view path) const;

  // Creates a file or directory with an unused name. Returns an errno.
  int Make(std::string_view path, bool is_directory);
  int Remove(std::string_view path, bool is_directory);
  int Rename(std::string_view from, std::string_view to);
  int SyncNames(std::string_view path);
  // Syncs all files and names.
  void SyncAll();

  // Changes a file. The caller has checked the disk space.
  static void Write(Node* node, int64_t position, std::string_view bytes);
  static void Truncate(Node* node, int64_t size);
  static void Sync(Node* node);
  // A sync failed: the unsynced changes never become durable.
  static void LoseUnsynced(Node* node);
  // Flips bits in the visible and durable contents. Returns false beyond the
  // end of the file.
  static bool Flip(Node* node, int64_t position, uint8_t mask);

  // Disk space of all files, including reserved space.
  int64_t UsedBytes() const;

  // Selects the unsynced changes that survive a power cut.
  class PowerCut {
   public:
    virtual ~PowerCut() = default;
    // Whether the i-th unsynced change of names survives.
    virtual bool KeepsName(size_t i) = 0;
    // Whether later changes in the same directory are lost together with a lost
    // change of names, as with a journal.
    virtual bool names_in_order() const { return true; }
    // Returns the remaining contents of a file.
    virtual std::string BytesOf(const Node& file) = 0;
  };
  std::unique_ptr<MemoryDisk> AfterPowerCut(PowerCut* cut) const;
  // `seed` selects what survives.
  std::unique_ptr<MemoryDisk> AfterPowerCut(uint64_t seed) const;

  // Number of unsynced changes of names.
  size_t unsynced_names() const { return name_operations_.size(); }
  // Files with unsynced contents, also those without a visible name.
  std::vector<NodePtr> UnsyncedFiles() const;
  // All visible paths and contents. The path of a directory ends with '/'.
  std::map<std::string, std::string> Everything() const;

 private:
  // Names that change together. A null node removes the name.
  struct NameChange {
    NodePtr directory;
    std::string name;
    NodePtr node;
  };
  using NameOperation = std::vector<NameChange>;

  static void Apply(const NameOperation& operation);
  NodePtr ParentOf(std::string_view path, std::string* name) const;

  NodePtr root_;
  // Unsynced changes of names, in order.
  std::vector<NameOperation> name_operations_;
};

}  // namespace barnabas::support

#endif  // BARNABAS_TESTS_SUPPORT_MEMORY_DISK_H_
